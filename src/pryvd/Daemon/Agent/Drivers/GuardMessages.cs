using Pryv.Internal.V1;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Converts between the daemon's process records and the messages of the guard process, which supervises the instances.
/// </summary>
internal static class GuardMessages
{
    /// <param name="isolation">
    /// The network isolation settings. Null unless the program belongs to a cloned component that is isolated from the network.
    /// </param>
    public static GuardRequest RequestOf(StartRequest request, GuardIsolation? isolation)
    {
        if (isolation is not null && request.Container is { } container)
        {
            request = request with { Container = container with { Settings = CloneContainers.Confine(container.Settings) } };
        }

        var message = RequestOf(request);
        var order = message.Start ?? message.StartContainer?.Order ?? message.StartUnit.Order;
        order.Isolation = isolation;
        return message;
    }

    public static GuardRequest RequestOf(StartRequest request) =>
        request.Driver switch
        {
            Driver.Systemd => new GuardRequest { StartUnit = ToUnitProto(request) },
            Driver.Container => new GuardRequest { StartContainer = ToContainerProto(request, request.Container!) },
            _ => new GuardRequest { Start = ToStartProto(request) },
        };

    private static GuardContainerOrder ToContainerProto(StartRequest request, ContainerRequest container) =>
        new()
        {
            Order = ToStartProto(request),
            Engine = container.Engine,
            Image = container.Image,
            Keep = container.Keep,
            NeedsCurrentHosts = container.NeedsCurrentHosts,
            Mounts =
            {
                container.Mounts.Select(mount => new GuardMount
                {
                    Source = mount.Source,
                    Target = mount.Target,
                    ReadOnly = mount.IsReadOnly,
                }),
            },
            MemoryBytes = (long)request.Limits.MemoryMb << 20,
            CpuMillis = request.Limits.CpuMillis,
            Tasks = request.Limits.Tasks,
            Network = container.Network is { } network ? NetworkOf(network) : null,
            Attached = container.Settings.ContainsKey(EngineSettings.Attached),
            Settings = EngineSettings.ToJson(container.Settings),
            Volumes = { container.Settings.GetValueOrDefault(ContainerSettings.Shares, []).Select(VolumeOf) },
        };

    private static GuardVolume VolumeOf(string share)
    {
        var fields = FstabEntry.ParseFields(share);
        var volume = new GuardVolume { Target = fields[1], Options = { ["device"] = fields[0], ["type"] = fields[2] } };
        if (fields.Count > 3)
        {
            volume.Options["o"] = fields[3];
        }

        return volume;
    }

    private static GuardNetwork NetworkOf(ContainerNetwork network) =>
        new()
        {
            Of = network.Mode,
            Node = network.Node,
            Containers = { network.Containers },
            Programs = { network.HostParts },
            Names = { network.Names.ToDictionary() },
            Addresses = { network.Addresses.ToDictionary() },
            Range = network.Range,
            Mtu = network.Mtu,
            HasInternal = network.HasInternal,
            StatsdPort = network.StatsdPort,
            Copies = { network.Copies.ToDictionary() },
            Ports =
            {
                network.Ports.SelectMany(port =>
                    ProtocolsOf(port.Protocol)
                        .Select(protocol => new GuardPublished
                        {
                            Node = port.Node,
                            Inside = port.Inside,
                            Host = port.Host,
                            Protocol = protocol,
                        })
                ),
            },
        };

    private static IEnumerable<string> ProtocolsOf(PortProtocol protocol) =>
        protocol == PortProtocol.Both ? [PortProtocol.Tcp.Word(), PortProtocol.Udp.Word()] : [protocol.Word()];

    private static GuardUnitOrder ToUnitProto(StartRequest request) =>
        new()
        {
            Order = ToStartProto(request),
            MemoryBytes = (long)request.Limits.MemoryMb << 20,
            CpuMillis = request.Limits.CpuMillis,
            Tasks = request.Limits.Tasks,
            StopSignal = PosixSignals.NumberOf(request.Stop.Signal),
            StopGraceMs = request.Stop.GraceMs,
            Settings = { request.Unit },
        };

    private static GuardOrder ToStartProto(StartRequest request)
    {
        var message = new GuardOrder
        {
            Component = request.Instance.Component,
            Ordinal = request.Instance.Number,
            Part = request.Instance.Part,
            Generation = request.Generation,
            Run = request.Run,
            SpecVersion = request.SpecVersion,
            Restart = request.Restart,
            Command = { request.Command },
            Environment = { request.Environment.Select(v => $"{v.Key}={v.Value}") },
            WorkingDirectory = request.WorkingDirectory,
            User = request.User ?? "",
            Capabilities = { request.Capabilities },
            Slot = (GuardSlot)(request.Container?.Slot ?? ContainerSlot.None),
            OverlapLogFolder = request.Container?.OverlapLogFolder ?? "",
            LogFolder = request.LogFolder,
            LogFileBytes = request.Logs.FileBytes,
            LogFiles = request.Logs.Files,
            StopSignal = PosixSignals.NumberOf(request.Stop.Signal),
            StopGraceMs = request.Stop.GraceMs,
        };
        if (request.LeaseEndBootMs is { } end)
        {
            message.LeaseEndBootMs = end;
        }

        return message;
    }

    public static InstanceId IdOf(GuardRun run) => InstanceId.FromNumber(run.Component, run.Ordinal) with { Part = run.Part };

    public static DriverInstance InstanceOf(GuardRun run) =>
        new(
            IdOf(run),
            run.Generation,
            run.Run,
            run.SpecVersion,
            run.Restart,
            run.Pid,
            run.StartedBootMs,
            run.HasLeaseEndBootMs ? run.LeaseEndBootMs : null,
            run.End is { } end ? EndOf(end) : null
        )
        {
            Stop = run.StopSignal > 0 ? new StopPolicy(PosixSignals.NameOf(run.StopSignal), run.StopGraceMs) : null,
            IsStarting = run is { Pid: 0, End: null },
            IsContainer = run.Container.Length > 0,
            Kept = run.Kept,
            LeaseCell = run.LeaseCell.Length > 0 ? run.LeaseCell : null,
            Lapse = run.LapsedUntilBootMs > 0 ? (run.LapsedFromBootMs, run.LapsedUntilBootMs) : null,
            Error = run.Trouble,
            Address = run.Address,
            HasProcessExited = run.ProgramEnded,
            Slot = (ContainerSlot)run.Slot,
            FrozenUntilBootMs = run.HeldUntilBootMs,
        };

    public static GuardCommand CommandOf(CommandRequest request) =>
        new()
        {
            Command = { request.Command },
            Environment = { request.Environment.Select(v => $"{v.Key}={v.Value}") },
            WorkingDirectory = request.WorkingDirectory,
            User = request.User ?? "",
            TimeoutMs = request.TimeoutMs,
            Output = request.Output,
            Error = request.Error,
            Input = request.Input ?? "",
            Attaches = request.Attaches,
            PrefersShell = request.PrefersShell,
            OutputInode = CallerFile.InodeOf(request.Output),
            ErrorInode = CallerFile.InodeOf(request.Error),
            InputInode = CallerFile.InodeOf(request.Input ?? ""),
            Terminal = request.Terminal is { } size ? new GuardSize { Columns = size.Columns, Rows = size.Rows } : null,
            Limits =
                request.Limits == ResourceLimits.None
                    ? null
                    : new GuardLimits
                    {
                        MemoryBytes = (long)request.Limits.MemoryMb << 20,
                        CpuMillis = request.Limits.CpuMillis,
                        Tasks = request.Limits.Tasks,
                    },
            Inside = request.Inside is { } inside
                ? new GuardInside
                {
                    Component = inside.Instance.Component,
                    Ordinal = inside.Instance.Number,
                    Part = inside.Instance.Part,
                    Run = inside.Run,
                }
                : null,
        };

    private static RunEnd EndOf(GuardEnd end) =>
        new(
            end.Cause switch
            {
                GuardEndCause.Exited => RunEndCause.Exited,
                GuardEndCause.Stopped => RunEndCause.Stopped,
                GuardEndCause.Fenced => RunEndCause.Fenced,
                GuardEndCause.OutOfMemory => RunEndCause.OutOfMemory,
                GuardEndCause.NotStarted => RunEndCause.NotStarted,
                _ => RunEndCause.Lost,
            },
            end.HasExitCode ? end.ExitCode : null,
            end.Signal,
            end.EndedBootMs,
            end.Reason
        );
}
