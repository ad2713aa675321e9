using System.Text;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Images;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Replicas;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Conversion;

/// <summary>The containers that run conversion.bash for one service, and the folder that they share. They have no network.</summary>
/// <param name="request">The service's own start request, from which the containers take their settings.</param>
internal sealed class ConversionRun(AgentContext context, Assignment service, StartRequest request) : IAsyncDisposable
{
    public const string LoadingMount = "/var/lib/pryvd-converted";

    private const string ExchangeMount = "/var/lib/pryvd-conversion";
    private const int MaxReportBytes = 4_096;
    private const UnixFileMode SharedMode = (UnixFileMode)0b111_111_111;

    private static readonly StopPolicy FastShutdown = new("SIGINT", 60_000);

    private static readonly string[] KeptSettings =
    [
        ContainerSettings.Machine,
        "tmpfs",
        "shm_size",
        "ulimits",
        "security_opt",
        "group_add",
        "userns_mode",
        "runtime",
    ];

    private readonly LeasedContainer _old = new(context, service.Instance with { Part = LeasedContainer.OldServer });
    private readonly LeasedContainer _new = new(context, service.Instance with { Part = LeasedContainer.NewServer });

    private string Folder => context.Self.Paths.FilesOf(_new.Id.Instance);

    private string Exchange => $"{Folder}/exchange";

    /// <summary>Removes what an earlier daemon has left of a conversion.</summary>
    public async Task RemoveEarlierAsync(CancellationToken cancel)
    {
        await _new.RemoveEarlierAsync(cancel);
        await _old.RemoveEarlierAsync(cancel);
        DirectoryTree.Delete(Folder);
    }

    /// <summary>Tries in an empty database whether the service's image has what the running one needs.</summary>
    /// <returns>Why it has not, or null.</returns>
    public async Task<string?> CheckAsync(ImageInfo image, string needs, CancellationToken cancel)
    {
        await CreateExchangeAsync(cancel);
        Write("needs", needs);
        var scratch = Directory.CreateDirectory($"{Folder}/scratch").FullName;
        image.Account?.Chown(scratch, recursive: false);
        await _new.StartAsync(RequestFor("check", image, [], [new ContainerMount(scratch, LoadingMount)]), cancel);
        return await AwaitAsync(_ => ValueTask.CompletedTask, cancel);
    }

    /// <summary>Loads the dump of the old server into a new folder.</summary>
    /// <param name="data">The old data directory, at the path that the new image uses.</param>
    /// <returns>Why that failed, or null.</returns>
    public async Task<string?> LoadAsync(
        (ImageInfo Image, ProcessSpec Spec) old,
        ImageInfo image,
        ContainerMount data,
        string loading,
        Func<string, ValueTask> onStep,
        CancellationToken cancel
    )
    {
        await CreateExchangeAsync(cancel);
        image.Account?.Chown(loading, recursive: false);

        // The engine would create the mount point of the data directory inside a volume that contains it.
        List<ContainerMount> mounts =
        [
            .. request.Container!.Mounts.Where(mount =>
                !$"{data.Target}/".StartsWith($"{mount.Target}/", StringComparison.Ordinal)
            ),
            data,
        ];
        var oldOptions = old.Spec.Command.Select(word =>
            Core.StartRequestBuilder.Interpolate(word, request.Environment, HookRunner.NoVariables)
        );
        await _old.StartAsync(
            RequestFor("serve", old.Image, [.. oldOptions], mounts, data.Target) with
            {
                Stop = FastShutdown,
            },
            cancel
        );
        await _new.StartAsync(
            RequestFor("load", image, request.Command, [.. mounts, new ContainerMount(loading, LoadingMount)], data.Target),
            cancel
        );
        return await AwaitAsync(onStep, cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _new.DisposeAsync();
        await _old.DisposeAsync();
        DirectoryTree.Delete(Folder);
    }

    private async Task CreateExchangeAsync(CancellationToken cancel)
    {
        await RemoveEarlierAsync(cancel);

        // Both servers trust their sockets, so other users of the node must not reach them.
        Directory.CreateDirectory(Folder);
        File.SetUnixFileMode(Folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.CreateDirectory(Exchange);
        File.SetUnixFileMode(Exchange, SharedMode);
        Write("hba.conf", "local all all trust\n");
    }

    private async Task<string?> AwaitAsync(Func<string, ValueTask> onStep, CancellationToken cancel)
    {
        var step = "";
        while (true)
        {
            var (old, loader) = (await _old.FindAsync(cancel), await _new.FindAsync(cancel));
            if (loader?.End is { Cause: RunEndCause.Exited, ExitCode: 0 })
            {
                return null;
            }

            if (loader is not { End: null } || old is { End: not null })
            {
                return Describe(old is { End: not null } ? old : loader);
            }

            if (Read("step") is { Length: > 0 } next && next != step)
            {
                await onStep(step = next);
            }

            await Task.Delay(LeasedContainer.PollInterval, context.Session.Clock, cancel);
        }
    }

    private string Describe(DriverInstance? ended)
    {
        if (Read("failure") is { Length: > 0 } failure)
        {
            return WithheldOutput.For(context.Session.Store.Read().State, service, context.Self.Paths)?.Store(failure) ?? failure;
        }

        return ended?.End switch
        {
            null => "its container has disappeared",
            { Reason.Length: > 0 } end => end.Reason,
            _ => $"a container has ended early, and '{Suggestion.Logs.For(ended.Instance)}' has its output",
        };
    }

    private StartRequest RequestFor(
        string action,
        ImageInfo image,
        IReadOnlyList<string> command,
        List<ContainerMount> mounts,
        string data = LoadingMount
    )
    {
        var container = request.Container!;
        var settings = container.Settings.Where(setting => KeptSettings.Contains(setting.Key)).ToDictionary();
        settings[ContainerSettings.Entrypoint] = ["bash", "-c", ReplicaScripts.Conversion, "conversion", action];
        var environment = request.Environment.ToDictionary();
        environment["PGDATA"] = data;
        environment["CONVERSION_PROGRAM"] = string.Join('\n', PostgresImage.ServerProgramOf(ConfigOf(image)));
        return request with
        {
            // Without a command, the engine would append that of the image.
            Command = [.. PostgresImage.OptionsIn(command), "--cluster_name=conversion"],
            Environment = environment,
            AutoPorts = [],
            ForwardedPorts = [],
            Stop = ShellContainer.Kill,
            Container = container with
            {
                Engine = context.Images.Engine.Path,
                Image = image.Id,
                Mounts = [.. mounts, new ContainerMount(Exchange, ExchangeMount)],
                Settings = settings,
                Network = new ContainerNetwork(PartNetwork.None, [], [], []),
            },
        };
    }

    private Pryv.V1.ImageConfig ConfigOf(ImageInfo image) =>
        ImageConfigs.Parse(context.Images.Engine.Find($"/images/{image.Id}/json")?.GetProperty("Config") ?? default);

    private void Write(string name, string text)
    {
        File.WriteAllText($"{Exchange}/{name}", text);
        File.SetUnixFileMode($"{Exchange}/{name}", (UnixFileMode)0b110_100_100);
    }

    private string Read(string name) =>
        File.Exists($"{Exchange}/{name}") && RegularFile.Read($"{Exchange}/{name}", MaxReportBytes) is { } text
            ? string.Concat(Encoding.UTF8.GetString(text).Where(letter => !char.IsControl(letter))).TrimEnd('.')
            : "";
}
