using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Operations;

/// <summary>A fake of the container engine API that take-overs use: containers with labels, mounts and a state.</summary>
public sealed class FakeEngine : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-engine-").FullName;
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly List<JsonObject> _containers = [];
    private readonly Action<string> _onAction;

    /// <summary>Starts the fake. The callback receives each action on a container, such as "stop web".</summary>
    public FakeEngine(Action<string> onAction)
    {
        _onAction = onAction;
        _listener.Bind(new UnixDomainSocketEndPoint(SocketPath));
        _listener.Listen();
        new Thread(Serve) { IsBackground = true }.Start();
    }

    public string SocketPath => Path.Combine(_folder, "s");

    internal Engine Engine => new(SocketPath);

    /// <summary>An action that fails once, such as "stop web".</summary>
    public string? FailNext { get; set; }

    public FakeEngine Add(
        string name,
        string project = "wiki",
        string? needs = "",
        string restart = "no",
        string status = "running",
        string[]? environment = null,
        params (string Volume, string Source, string Target)[] mounts
    )
    {
        var labels = new JsonObject { ["com.docker.compose.project"] = project, ["com.docker.compose.service"] = name };
        if (needs is not null)
        {
            labels["com.docker.compose.depends_on"] = needs;
        }

        _containers.Add(
            new JsonObject
            {
                ["Id"] = name,
                ["Name"] = $"/{name}",
                ["Created"] = string.Create(CultureInfo.InvariantCulture, $"2026-01-01T00:00:{_containers.Count:00}Z"),
                ["Config"] = new JsonObject
                {
                    ["Labels"] = labels,
                    ["Image"] = $"{name}:1",
                    ["Env"] = new JsonArray([.. (environment ?? []).Select(item => (JsonNode)item)]),
                },
                ["State"] = new JsonObject { ["Status"] = status },
                ["HostConfig"] = new JsonObject
                {
                    ["AutoRemove"] = false,
                    ["RestartPolicy"] = new JsonObject { ["Name"] = restart, ["MaximumRetryCount"] = 0 },
                },
                ["Mounts"] = new JsonArray([
                    .. mounts.Select(mount => new JsonObject
                    {
                        ["Type"] = mount.Volume.Length > 0 ? "volume" : "bind",
                        ["Name"] = mount.Volume,
                        ["Source"] = mount.Source,
                        ["Destination"] = mount.Target,
                        ["RW"] = true,
                    }),
                ]),
            }
        );
        return this;
    }

    /// <summary>Each container with its state and restart policy, such as "db running always".</summary>
    public IReadOnlyList<string> Containers =>
        [
            .. _containers.Select(item =>
                $"{item["Id"]} {item["State"]!["Status"]} {item["HostConfig"]!["RestartPolicy"]!["Name"]}"
            ),
        ];

    public void Dispose()
    {
        _listener.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void Serve()
    {
        try
        {
            while (true)
            {
                using var stream = new NetworkStream(_listener.Accept(), ownsSocket: true);
                var (status, body) = Answer(stream);
                stream.Write(Encoding.UTF8.GetBytes($"HTTP/1.0 {status} -\r\n\r\n{body}"));
            }
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private (int Status, string Body) Answer(Stream stream)
    {
        using var reader = new StreamReader(stream, Encoding.ASCII, leaveOpen: true);
        var (requestLine, length) = (reader.ReadLine()!.Split(' '), 0);
        while (reader.ReadLine() is { Length: > 0 } line)
        {
            length = line.StartsWith("Content-Length: ", StringComparison.Ordinal)
                ? int.Parse(line[16..], CultureInfo.InvariantCulture)
                : length;
        }

        var body = new char[length];
        reader.ReadBlock(body);
        lock (_containers)
        {
            return Answer(requestLine[1].Split('?')[0].Split('/', StringSplitOptions.RemoveEmptyEntries), new string(body));
        }
    }

    private (int Status, string Body) Answer(string[] path, string body)
    {
        if (path is ["containers", "json"])
        {
            return (
                200,
                new JsonArray([
                    .. _containers.Select(item => new JsonObject
                    {
                        ["Id"] = item["Id"]!.DeepClone(),
                        ["State"] = item["State"]!["Status"]!.DeepClone(),
                        ["Labels"] = item["Config"]!["Labels"]!.DeepClone(),
                    }),
                ]).ToJsonString()
            );
        }

        if (path is ["volumes", _])
        {
            return (200, """{"Driver":"local","Options":null}""");
        }

        var container = _containers.Single(item => (string)item["Id"]! == path[1]);
        return path[2] switch
        {
            "json" => (200, container.ToJsonString()),
            "update" => Update(container, JsonNode.Parse(body)!["RestartPolicy"]!),
            var action => RunAction(container, action),
        };
    }

    private static (int Status, string Body) Update(JsonObject container, JsonNode policy)
    {
        container["HostConfig"]!["RestartPolicy"] = policy.DeepClone();
        return (200, "{}");
    }

    private (int Status, string Body) RunAction(JsonObject container, string action)
    {
        var (what, next) = ($"{action} {container["Id"]}", action == "stop" ? "exited" : "running");
        if (FailNext == what)
        {
            FailNext = null;
            return (500, """{"message":"no"}""");
        }

        if ((string)container["State"]!["Status"]! == next)
        {
            return (304, "");
        }

        container["State"]!["Status"] = next;
        _onAction(what);
        return (204, "");
    }
}
