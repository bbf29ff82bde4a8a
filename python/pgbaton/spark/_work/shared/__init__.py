"""What the driver, the tasks and their children send each other."""
