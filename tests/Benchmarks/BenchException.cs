namespace Benchmarks;

/// <summary>Thrown when the run cannot continue or a measurement is invalid.</summary>
internal sealed class BenchException(string message) : Exception(message);
