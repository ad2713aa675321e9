namespace Benchmarks.Products;

/// <summary>A product under comparison, which can form a three-member cluster on this machine.</summary>
internal interface IProduct
{
    string Name { get; }

    Task<string> VersionAsync(CancellationToken stop);

    /// <summary>Creates three members with data directories under <paramref name="folder"/>, without starting them.</summary>
    Cluster Prepare(string folder);

    /// <summary>Starts the members and forms a cluster. Returns once all three serve requests.</summary>
    Task FormAsync(Cluster cluster, CancellationToken stop);
}
