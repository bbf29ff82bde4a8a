"""`claim`: jobs as a DataFrame, held by the driver."""
