namespace EndToEnd;

/// <summary>Runs the tests sequentially, because their clusters of real processes share two cores.</summary>
[CollectionDefinition(nameof(RealDaemons), DisableParallelization = true)]
public sealed class RealDaemons;
