using System.Net;
using System.Text.RegularExpressions;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>Runs the file and the commands of the guide's section on Traefik, with the proxy on other ports.</summary>
[Trait("Length", "Long")]
public sealed class TraefikGuideTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Host = "wiki.invalid";

    private const string Server = """
        image: localhost/tiny:1
            stop_signal: SIGKILL
            command: [sh, -c, "echo notes >/tmp/page; exec busybox httpd -f -p 8000 -h /tmp"]
        """;

    private static readonly Dictionary<string, string[]> AddedOptions = new()
    {
        ["https"] = ["--yes", "--proxy-ports", "18680,18643", "--server", "https://127.0.0.1:1/dir"],
        ["up"] = ["--yes"],
    };

    [ContainerFact]
    public async Task The_labels_give_a_route_with_a_login_and_without_its_prefix()
    {
        var guide = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/guides/migrating.md"));
        var section = guide.Split("## From Traefik")[1].Replace("wiki.example.com", Host, StringComparison.Ordinal);
        string Block(string language) =>
            Regex.Match(section, $"```{language}\n(.*?)```", RegexOptions.Singleline).Groups[1].Value;
        var folder = await StartAsync(Block("yml").Replace("image: wiki:1", Server, StringComparison.Ordinal));

        var printed = "";
        foreach (var line in Block("sh").Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var words = line.Split('#')[0].Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..];
            var result = await PryvdProgram.RunAsync(
                [.. words, .. AddedOptions.GetValueOrDefault(words[0], [])],
                environment: new Dictionary<string, string> { ["PRYVD_SOCKET"] = Nodes[0].Socket, ["PRYVD_TIMEOUT"] = "2m" },
                commandPrefix: ["env", "-C", folder]
            );
            Output.WriteLine($"{result}");
            printed = result.Ok().Out;
        }

        Assert.Matches($@"{Host}/staff +wiki", printed);
        await Until.Holds("a user gets the page", async () => await GetAsync("ana:secret") == (HttpStatusCode.OK, "notes\n"));
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync("ana:wrong")).Status);
    }

    /// <summary>Asks as a web server in front of the proxy does.</summary>
    private static async Task<(HttpStatusCode Status, string Content)> GetAsync(string login)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });
        client.DefaultRequestHeaders.Host = Host;
        client.DefaultRequestHeaders.Add("X-Forwarded-Proto", "https");
        client.DefaultRequestHeaders.Authorization = new(
            "Basic",
            Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes(login))
        );
        using var response = await client.GetAsync(new Uri("http://127.0.0.1:18680/staff/page"));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private async Task<string> StartAsync(string compose)
    {
        var engine = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket } }
        );
        Shell.Run("chmod", "711", Nodes[0].PathOf(".."), Nodes[0].PathOf(".")); // the workers of nginx read files below
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("wiki")).FullName;
        await File.WriteAllTextAsync($"{folder}/compose.yaml", compose);
        return folder;
    }
}
