using System.Net.Sockets;
using Pryvd.Agent.Drivers;

namespace Pryvd.Tests.Agent.Drivers;

public sealed class CloneContainersTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("clone").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("devices", "/dev/ttyUSB0", "")]
    [InlineData("device_cgroup_rules", "c 189:* rmw", "")]
    [InlineData("gpus", "all", "")]
    [InlineData("shares", ":/films /films nfs", "")]
    [InlineData("cap_add", "SYS_TIME,cap_chown,ALL", "cap_chown")]
    [InlineData("security_opt", "systempaths=unconfined,no-new-privileges:true", "no-new-privileges:true")]
    public void A_clone_loses_the_settings_that_reach_the_node(string name, string values, string kept) =>
        Assert.Equal(kept, string.Join(',', Confine(name, values.Split(','))));

    [Fact]
    public void A_clone_mounts_only_plain_files_and_folders_whatever_their_names_are()
    {
        Directory.CreateDirectory($"{_folder}/db/run");
        Directory.CreateDirectory($"{_folder}/films");
        using var server = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        server.Bind(new UnixDomainSocketEndPoint($"{_folder}/db/run/control"));
        File.CreateSymbolicLink($"{_folder}/films/link", $"{_folder}/db/run/control");
        string[] sources =
        [
            $"{_folder}/db",
            $"{_folder}/db/run/control",
            $"{_folder}/films",
            $"{_folder}/films/link",
            "/dev",
            "/dev/hidden",
        ];

        var mounts = Confine("machine", [.. sources.Select(source => $"{source}:/mounted")]);

        Assert.Equal([$"{_folder}/films:/mounted:ro"], mounts);
    }

    private static IReadOnlyList<string> Confine(string name, string[] values) =>
        CloneContainers.Confine(new Dictionary<string, IReadOnlyList<string>> { [name] = values }).GetValueOrDefault(name, []);
}
