using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Cli.Formatting;
using Pryvd.Guard.Containers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Client;

/// <summary>
/// Holds the lock and the progress log while a compose project on this machine is migrated to pryvd. The migration continues if
/// the terminal disconnects.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class ProjectTakeOver : IDisposable
{
    private readonly Call _call;
    private readonly StatusReply _node;
    private readonly LockFile _lock;
    private readonly PosixSignalRegistration _hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        signal.Cancel = true
    );

    private ProjectTakeOver(Call call, StatusReply node, TakeOverFolder folder, LockFile lockFile) =>
        (_call, _node, Folder, _lock) = (call, node, folder, lockFile);

    public TakeOverFolder Folder { get; }

    /// <exception cref="CliException">
    /// The command is connected to another machine, is not run as root, or the node is in no cluster. Also thrown if another
    /// compose project is being migrated.
    /// </exception>
    public static async Task<ProjectTakeOver> OpenAsync(Call call)
    {
        if (call.Daemon.Host is { } host)
        {
            throw CliException.Usage(
                $"A take-over must run on the machine that runs the project, but this command is connected to {host}.",
                "log in to that machine, and run the command without --context"
            );
        }

        if (Libc.EffectiveUser() != 0)
        {
            throw CliException.Failed("Only root can read the volumes of a project.", "use sudo");
        }

        var node = await call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        if (node.State != "running")
        {
            throw CliException.Failed(
                $"This node is {node.State}; it has to be in a cluster first.",
                "'pryvd init' creates a cluster"
            );
        }

        var folder = new TakeOverFolder(node.DataFolder);
        return folder.TryLock() is { } lockFile
            ? new ProjectTakeOver(call, node, folder, lockFile)
            : throw new CliException(
                ExitCode.Conflict,
                "Another take-over is in progress on this node.",
                $"'tail -f {folder.Log}' follows it"
            );
    }

    public ProjectEngine Engine => new(new Engine(_node.ContainerEngine));

    public string HomeOf(string component) => Paths.Home(new InstanceId(component, 0));

    /// <exception cref="CliException">The cluster already has a component with that name, or rejects the file.</exception>
    public Task<PlanComponentsReply> PlanAsync(string component, ComponentFiles files) =>
        new ProjectCluster(_call, component, files, _node.Node, Paths).PlanAsync();

    /// <param name="engine">The container engine that runs the project.</param>
    /// <param name="component">The component that replaces the project.</param>
    /// <param name="files">The component file, or null if an earlier attempt may already have applied it.</param>
    /// <param name="copy">The function that copies the project's data; see <see cref="TakeOver"/>.</param>
    public TakeOver CreateTakeOver(ProjectEngine engine, string component, ComponentFiles? files, Func<bool, Task> copy) =>
        new(
            Folder,
            engine,
            new TakeOverHome(Paths, _node.ClusterId, new InstanceId(component, 0)),
            new ProjectCluster(_call, component, files, _node.Node, Paths),
            copy,
            Log
        );

    /// <summary>Writes a progress line to the terminal, and to a log file in case the terminal disconnects.</summary>
    public void Log(string text)
    {
        var line = Visible.Sanitize(Sentence.WithPeriod(text));
        if (!_call.Output.IsJson)
        {
            _call.Terminal.Out.WriteLine(line);
        }

        File.AppendAllText(Folder.Log, $"{_call.Terminal.Clock.GetUtcNow():yyyy-MM-dd HH:mm:ss} {line}\n");
    }

    public void Dispose()
    {
        _hangUp.Dispose();
        _lock.Dispose();
    }

    private AgentPaths Paths => new(_node.DataFolder);
}
