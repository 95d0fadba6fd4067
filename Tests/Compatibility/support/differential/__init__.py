"""Sends the same random requests to Kafka and to Apus, and compares the responses. See `test_differential.py`."""
