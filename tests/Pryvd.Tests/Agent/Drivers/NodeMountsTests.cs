using Pryvd.Agent.Drivers;

namespace Pryvd.Tests.Agent.Drivers;

public sealed class NodeMountsTests
{
    [Theory]
    [InlineData("/var/run/docker.sock:/var/run/docker.sock:ro", "/engine.sock:/var/run/docker.sock:ro")]
    [InlineData("/run/podman/podman.sock:/socket", "/engine.sock:/socket")]
    [InlineData("/dev/hidden:/dev/stick:ro", "/dev/hidden:/dev/stick:ro")]
    [InlineData("/usr:/usr:ro", "/usr:/usr:ro")]
    [InlineData("/missing/photos:/photos", "/missing/photos:/photos")]
    public void Only_the_socket_of_an_engine_is_replaced(string mount, string expected) =>
        Assert.Equal([expected], Resolve(mount));

    [Theory]
    [InlineData("/missing/settings:/settings:ro")]
    [InlineData("/missing/agent.sock:/agent.sock")]
    public void A_missing_path_that_is_not_for_data_stops_the_start(string mount) =>
        Assert.Contains(mount.Split(':')[0], Assert.Throws<IOException>(() => Resolve(mount)).Message, StringComparison.Ordinal);

    private static IReadOnlyList<string> Resolve(string mount) =>
        NodeMounts.Resolve(new Dictionary<string, IReadOnlyList<string>> { ["machine"] = [mount] }, "/engine.sock")["machine"];
}
