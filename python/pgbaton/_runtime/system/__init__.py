"""The operating system process: its memory, its output and its restart."""
