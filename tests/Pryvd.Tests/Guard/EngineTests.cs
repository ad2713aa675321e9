using System.Net.Sockets;
using System.Text;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

/// <summary>Tests the error that podman 4.3 returns for a container whose process exits during the request.</summary>
public sealed class EngineTests : IDisposable
{
    private const string ExitingError =
        """{"cause":"no such process","message":"read /proc/26171/cgroup: no such process","response":500}""";

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-engine-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Inspecting_a_container_is_retried_if_its_process_exits_meanwhile()
    {
        var path = Path.Combine(_folder, "s");
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        var answers = Task.Run(() =>
            Array.ForEach([$"500 Oops\r\n\r\n{ExitingError}", "200 OK\r\n\r\n{\"Id\":\"a\"}"], answer => Answer(listener, answer))
        );

        Assert.Equal("a", new Engine(path).Find("/containers/a/json")?.GetProperty("Id").GetString());
        await answers;
    }

    private static void Answer(Socket listener, string answer)
    {
        using var connection = listener.Accept();
        _ = connection.Receive(new byte[4096]);
        connection.Send(Encoding.ASCII.GetBytes($"HTTP/1.0 {answer}"));
    }
}
