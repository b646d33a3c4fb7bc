"""What the tests with real processes share: clusters, clients, certificates, containers and checks."""
