using System.Text.Json;
using Pryvd.Agent.Data;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Receiver;
using Pryvd.Model.Components;

namespace Simulation.Data;

/// <summary>One opened mirrored standby. It applies each change at once, and stores its status beside the tree.</summary>
internal sealed class SimReceiver
{
    private readonly DataRun _run;
    private readonly InstanceId _instance;
    private readonly StandbyFolder _folder;
    private bool _isClosed;

    public SimReceiver(DataRun run, DataMachine machine, InstanceId instance, string standbyId)
    {
        (_run, Machine, _instance, StandbyId) = (run, machine, instance, standbyId);
        _folder = new StandbyFolder(machine.Paths.Standby(instance));
        var isStored = Directory.Exists(_folder.Mirrored) && File.Exists(StateFile);
        Status = isStored ? JsonSerializer.Deserialize<StandbyStatus>(File.ReadAllText(StateFile))! : new(false, 0, "", 0, 0, 0);
        _folder.Create();
        Directory.CreateDirectory(_folder.Mirrored);
        Directory.CreateDirectory(Path.GetDirectoryName(StateFile)!);
        File.WriteAllText(StateFile, JsonSerializer.Serialize(Status));
    }

    public DataMachine Machine { get; }

    public string StandbyId { get; }

    public StandbyStatus Status { get; private set; }

    public bool IsConnected { get; set; }

    public bool IsOpen => !_isClosed && Directory.Exists(_folder.Mirrored);

    public bool IsFull => Machine.FreeMb < _run.Options.SizeMb;

    /// <summary>Why the standby takes no changes, or null.</summary>
    public string? Refusal
    {
        get
        {
            var failure = Machine.FailingSinceMs is null ? null : "the standby cannot apply its changes";
            return IsFull ? "the standby's disk is almost full" : failure;
        }
    }

    private string StateFile => $"{_folder.Mirrored}{StandbyStore.WorkSuffix}/state";

    public bool CanResume(long stream, long confirmed) =>
        (Status.Stream, Status.StandbyId) == (stream, StandbyId) && Status.Position >= confirmed;

    /// <summary>Takes the home as it is at a position of the stream.</summary>
    public void Receive(long stream, long position, string home, bool endsCatchUp)
    {
        var hasChanged = endsCatchUp || position != Status.Position;
        Status = new StandbyStatus(true, stream, StandbyId, position, _run.Cluster.NowMs, _run.Cluster.NowMs);
        if (!hasChanged)
        {
            return;
        }

        var before = DataFile.Read(_folder.Mirrored).Write;
        new FolderImage(home).WriteTo(_folder.Mirrored);
        File.WriteAllText(StateFile, JsonSerializer.Serialize(Status));
        Machine.Mirrors.Witnessed[(_instance, stream)] = position;
        _run.CheckCommitted();
        _run.Checker.OnStandbyOverwritten(Machine, _instance, before, DataFile.Read(home).Write);
    }

    public void Close() => _isClosed = true;
}
