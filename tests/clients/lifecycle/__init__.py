"""The parts of random_grants.py: sequences of steps, their execution, and the model."""
