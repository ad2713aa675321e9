using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>One instance of the built-in proxy, started by its own script with the nginx on the PATH.</summary>
internal sealed class RunningProxy : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentQueue<string> _output = [];
    private Process? _nginx;

    public string Output => string.Join('\n', _output);

    public string AccessLog => File.ReadAllText(Path.Combine(Data, "access.json"));

    private string Data { get; set; } = "";

    private string Files { get; set; } = "";

    private Func<Task> Render { get; set; } = () => Task.CompletedTask;

    /// <param name="adapt">Moves the addresses in a rendered file to those of the test.</param>
    public async Task StartAsync(NetworkWorld world, int ordinal, Func<string, string> adapt, string address, int port)
    {
        var proxy = world.Records.Assigned("proxy", ordinal);
        var paths = new AgentPaths(_folder.In("data"));
        var self = new AgentSelf(proxy.Node, "run", $"n{ordinal + 1}", "", address, _folder.In("socket"), paths);
        Files = paths.FilesOf(proxy.Instance);
        Data = Directory.CreateDirectory(paths.DataOf(proxy)).FullName;
        File.SetUnixFileMode(Data, (UnixFileMode)0b111_000_000);
        File.SetUnixFileMode(_folder.Path, (UnixFileMode)0b111_101_101);
        Render = () =>
            RenderAsync(
                new ConfigurationLoader(proxy, new TemplateData(world.State, self, previous: null), SecretCache.Masked),
                adapt
            );
        await Render();
        _nginx = RunScript();
        _nginx.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        _nginx.BeginErrorReadLine();
        await Within.UntilAsync(async () => _nginx.HasExited || await ListensAsync(address, port), TimeSpan.FromMinutes(1));
        if (_nginx.HasExited)
        {
            await _nginx.WaitForExitAsync();
            Assert.Fail(Output);
        }
    }

    /// <summary>Renders the files from the current state, and reloads them.</summary>
    public async Task ReloadAsync()
    {
        await Render();
        using var script = RunScript("reload");
        await script.WaitForExitAsync();
        Assert.True(script.ExitCode == 0, await script.StandardError.ReadToEndAsync());
    }

    public async ValueTask DisposeAsync()
    {
        if (_nginx is not null)
        {
            _nginx.Kill(entireProcessTree: true);
            await _nginx.WaitForExitAsync();
            _nginx.Dispose();
        }

        _folder.Dispose();
    }

    private async Task RenderAsync(ConfigurationLoader loader, Func<string, string> adapt)
    {
        var temporary = "client_body proxy fastcgi uwsgi scgi".Split(' ').Select(kind => $"{kind}_temp_path {Data}/{kind};");
        foreach (var file in loader.Assignment.Spec.Files)
        {
            var path = Path.Combine(Files, file.Path);
            var text = adapt(await loader.RenderAsync(file, CancellationToken.None))
                .Replace("worker_processes auto", "worker_processes 2", StringComparison.Ordinal)
                .Replace("\nhttp {", $"\nhttp {{ {string.Concat(temporary)}", StringComparison.Ordinal);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllTextAsync(path, text);
        }
    }

    private Process RunScript(params string[] arguments) =>
        Process.Start(
            new ProcessStartInfo("sh", ["-eu", $"{Files}/start.sh", .. arguments])
            {
                Environment = { ["PRYVD_DATA"] = Data, ["PRYVD_FILES"] = Files },
                RedirectStandardError = true,
            }
        )!;

    private static async Task<bool> ListensAsync(string address, int port)
    {
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address, port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
