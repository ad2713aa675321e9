using System.Globalization;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Simulation.Components;

internal enum SimPatch
{
    Plain,

    /// <summary>The need for a reboot appears only during the installation.</summary>
    NeedsReboot,
    Kernel,
    Engine,
    Fails,

    /// <summary>An earlier installation has not finished, and its repair fails.</summary>
    Damaged,

    /// <summary>The update replaces the program of the instances on the node.</summary>
    Program,
}

/// <summary>The package managers of the simulated machines, and the registry.</summary>
internal sealed class SimUpdates(ComponentRun run)
{
    private readonly Dictionary<string, string> _registry = [];
    private readonly HashSet<string> _broken = [];
    private readonly HashSet<SimNode> _awaitReboot = [];
    private int _releases;

    /// <summary>An entry goes when its update is installed and active.</summary>
    public Dictionary<SimNode, SimPatch> Waiting { get; } = [];

    public List<SimNode> Installed { get; } = [];

    /// <summary>The images that cannot be pulled.</summary>
    public HashSet<string> Unavailable { get; } = [];

    /// <summary>Returns the spec as a container that asks for automatic updates.</summary>
    public static ComponentSpec WithImage(ComponentSpec spec, string name)
    {
        var hash = ReplacedSecrets.HashOf(name);
        return spec with
        {
            Driver = Driver.Container,
            Image = new ImageSpec(name, $"sha256:{hash}", [ImageSpec.DefaultData]),
            Artifact = new ArtifactRef(hash, 1, ArtifactFormat.Image, "image.tar"),
            UpdatesAutomatically = true,
        };
    }

    public void SetWindow(string text)
    {
        var write = new VarWrite
        {
            Scope = "cluster",
            Key = MaintenanceWindow.Key,
            Json = ByteString.CopyFromUtf8($"\"{text}\""),
        };
        var reply = run.Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { write } } }).Reply;
        SimulationException.Require(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    /// <summary>Sets a window that has opened within the last minute.</summary>
    public void OpenWindow(string length) =>
        SetWindow(
            $"{DateTimeOffset.FromUnixTimeMilliseconds(run.NowMs).ToString("ddd HH:mm", CultureInfo.InvariantCulture)} {length} UTC"
        );

    public void SkipToWindow() => Skip(MaintenanceWindow.Find(run.State.Newest.Vars)!.NextOpening(run.NowMs)!.Value - run.NowMs);

    /// <summary>The leader learns of the skipped time from a command.</summary>
    public void Skip(long ms)
    {
        run.SkippedMs += ms;
        run.Commit(new CommandEnvelope { PassTime = new PassTime() });
    }

    /// <summary>Moves a tag to a new image, and returns its id.</summary>
    /// <param name="isBroken">Whether the image never becomes healthy.</param>
    public string Publish(string name, bool isBroken)
    {
        _registry[name] = ReplacedSecrets.HashOf($"{name} {++_releases}");
        var id = $"sha256:{_registry[name]}";
        if (isBroken)
        {
            _broken.Add(id);
        }

        return id;
    }

    public void Break(string id) => _broken.Add(id);

    public bool IsBroken(ComponentSpec process) => process.Image is { } image && _broken.Contains(image.Id);

    public void OnRebooted(SimNode node)
    {
        if (_awaitReboot.Remove(node))
        {
            Waiting.Remove(node);
        }
    }

    public (WorkState State, string Detail, string Code) Do(SimNode node, JobWork work)
    {
        if (work.Action == JobWork.Pull && Unavailable.Contains(work.Arguments.Image))
        {
            return (WorkState.Failed, "no space", "");
        }

        if (work.Action == JobWork.Pull)
        {
            var hash = _registry.GetValueOrDefault(work.Arguments.Image) ?? ReplacedSecrets.HashOf(work.Arguments.Image);
            return (WorkState.Done, new PulledImage(work.Arguments.Image, $"sha256:{hash}", hash, 1).Format(), "");
        }

        if (!Waiting.TryGetValue(node, out var patch))
        {
            return (WorkState.Done, "", "");
        }

        if (patch == SimPatch.Damaged)
        {
            return work.Action == JobWork.Inspect
                ? (WorkState.Done, "", PackageCodes.Repair)
                : (WorkState.Failed, "exit code 1", "");
        }

        if (patch == SimPatch.Program && work.Action == JobWork.Patch)
        {
            var instances = node.State.Running.Assignments.On(node.Id).Select(assignment => assignment.Instance);
            Install(node, patch, work);
            return (WorkState.Done, string.Join(' ', instances), PackageCodes.Restart);
        }

        if (work.Action == JobWork.Inspect)
        {
            var needsDrain = patch is SimPatch.Kernel or SimPatch.Engine || _awaitReboot.Contains(node);
            return (WorkState.Done, "", needsDrain ? PackageCodes.Drain : PackageCodes.Updates);
        }

        return patch == SimPatch.Fails
            ? (WorkState.Failed, "exit code 100", "")
            : (WorkState.Done, "", Install(node, patch, work));
    }

    private string Install(SimNode node, SimPatch patch, JobWork work)
    {
        if (patch == SimPatch.Engine && work.Arguments.Mode != WorkMode.OnDrainedNode)
        {
            return PackageCodes.Drain;
        }

        if (!_awaitReboot.Contains(node))
        {
            Installed.Add(node);
        }

        if (patch is SimPatch.NeedsReboot or SimPatch.Kernel)
        {
            _awaitReboot.Add(node);
            return PackageCodes.Reboot;
        }

        Waiting.Remove(node);
        return "";
    }
}
