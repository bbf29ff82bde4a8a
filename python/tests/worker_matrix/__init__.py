"""Real workers in every mode, against ordinary events: see README.md here."""
