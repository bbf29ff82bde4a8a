"""What a worker does next. These functions read no clock and change nothing."""
