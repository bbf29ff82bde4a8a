"""The application's code, and how one call of it is made."""
