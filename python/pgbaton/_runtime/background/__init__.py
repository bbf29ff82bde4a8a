"""What goes on beside the claim loop: renewals, heartbeats, timers and probes."""
