"""What all parts of a consumer use."""
