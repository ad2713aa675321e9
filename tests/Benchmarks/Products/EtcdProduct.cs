namespace Benchmarks.Products;

/// <summary>
/// Debian's etcd-server with default settings, except for names, addresses and data directories. Peers use plain HTTP, which is
/// the default.
/// </summary>
internal sealed class EtcdProduct : IProduct
{
    private static readonly string[] Names = ["n1", "n2", "n3"];
    private readonly string _program = Tool.Find("etcd")
        ?? throw new BenchException("etcd is not installed; as root on Debian run tests/install-etcd.sh");

    public string Name => "etcd";

    public async Task<string> VersionAsync(CancellationToken stop) =>
        (await Tool.RunAsync(_program, ["--version"], stop)).Split('\n')[0].Split(' ')[^1];

    public Cluster Prepare(string folder)
    {
        var peers = Names.Select((_, i) => Url(i)).ToArray();
        var initial = string.Join(',', Names.Zip(peers, (name, url) => $"{name}={url}"));
        return new Cluster(Name, folder, [.. Names.Select((name, i) => CreateMember(folder, name, peers[i], Url(i), initial))]);
    }

    public Task FormAsync(Cluster cluster, CancellationToken stop)
    {
        cluster.Start();
        return cluster.WaitUntilHealthyAsync(stop);
    }

    private Member CreateMember(string folder, string name, string peer, string client, string initial)
    {
        string[] arguments =
        [
            "--name",
            name,
            "--data-dir",
            Path.Combine(folder, name),
            "--listen-peer-urls",
            peer,
            "--initial-advertise-peer-urls",
            peer,
            "--listen-client-urls",
            client,
            "--advertise-client-urls",
            client,
            "--initial-cluster",
            initial,
            "--initial-cluster-state",
            "new",
        ];
        var daemon = new Daemon(_program, arguments, Path.Combine(folder, $"{name}.log"));
        return new Member(name, daemon, peer, () => new EtcdStore(client), () => new EtcdLoadStore(new Uri(client)));
    }

    private static string Url(int member)
    {
        var address = $"127.0.0.{member + 1}";
        return $"http://{address}:{FreePort.Find(address)}";
    }
}
