namespace Benchmarks.Products;

/// <summary>One of the three members of a cluster.</summary>
/// <param name="Connect">Connects through the client library, as applications do.</param>
/// <param name="Load">Creates a minimal-overhead client for load generation.</param>
internal sealed record Member(string Name, Daemon Daemon, string PeerAddress, Func<IStore> Connect, Func<ILoadStore> Load);
