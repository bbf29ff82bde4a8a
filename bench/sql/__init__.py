"""What SQL calls cost the server."""
