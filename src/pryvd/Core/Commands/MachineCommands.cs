using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Stores the machines that discovery sources report. Also stores the reason why a dead node has not been removed from the
/// cluster automatically.
/// </summary>
internal static class MachineCommands
{
    private const int MaxMachinesPerEvent = 100;

    /// <summary>
    /// Replaces the stored machine list of a discovery source. Emits one event per kind of change, regardless of the number of
    /// machines.
    /// </summary>
    public static CommandReply Apply(StateTransaction transaction, RecordSource command)
    {
        var old = transaction.State.Sources.GetValueOrDefault(command.Name);
        if (command.Removed)
        {
            Remove(transaction, old);
            return Reply.Ok();
        }

        var machines = command
            .Machines.Select(record => new Machine(record.Name, record.Address, TagSet.From(record.Tags), record.MissingMs))
            .ToList();
        if (Validate(command, machines) is { } error)
        {
            return Reply.Invalid(error);
        }

        if (old is null && transaction.State.Sources.Count >= 2 * SourceSetting.MaxSources)
        {
            return Reply.Conflict(
                $"{transaction.State.Sources.Count} discovery sources are recorded, which is the limit allowed"
            );
        }

        var now = new MachineSource(
            command.Name,
            command.Problem,
            machines.ToImmutableSortedDictionary(machine => machine.Name, machine => machine, StringComparer.Ordinal)
        );
        EmitEvents(transaction, old ?? MachineSource.Empty(command.Name), now);
        transaction.Put(Tables.MachineSources, now);
        return Reply.Ok();
    }

    public static CommandReply Apply(StateTransaction transaction, KeepNode command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
        }

        transaction.Emit("node.kept", NodeTransactionExtensions.Subject(node.Name), "", "");
        return Reply.Ok();
    }

    public static CommandReply Apply(StateTransaction transaction, ForgetMachine command)
    {
        var (state, name) = (transaction.State, Clip.To(command.Name, Names.MaxName));
        if (state.Nodes.FindActive(name) is not null)
        {
            return Reply.Conflict($"{name} has joined the cluster in the meantime; run the command again to remove the node");
        }

        if (state.FindMachine(name) is ({ } listing, { IsMissing: false }))
        {
            return Reply.Conflict($"the discovery source {listing.Name} still lists {name}; remove the machine from there first");
        }

        if (state.FindMachine(name) is null && !state.Commissioned.ContainsKey(name))
        {
            return Reply.NotFound($"there is no machine {name}; 'pryvd node list' shows the existing ones");
        }

        foreach (var source in state.Sources.Values.Where(source => source.Machines.ContainsKey(name)))
        {
            transaction.Put(Tables.MachineSources, source with { Machines = source.Machines.Remove(name) });
        }

        transaction.Remove(Tables.Commissioned, state.Commissioned.GetValueOrDefault(name));
        transaction.Emit("source.forgotten", "source", "", new CanonicalJson().Texts("machines", [name]).EndText());
        return Reply.Ok();
    }

    private static string? Validate(RecordSource command, List<Machine> machines)
    {
        if (
            !Names.IsName(command.Name)
            || command.Problem.Length > MachineSource.MaxErrorLength
            || machines.Count > MachineSource.MaxMachines
        )
        {
            return $"a discovery source must have a name, an error text of at most {MachineSource.MaxErrorLength} characters "
                + $"and at most {MachineSource.MaxMachines} machines";
        }

        return machines.DistinctBy(machine => machine.Name).Count() < machines.Count
            ? "the list contains a machine twice"
            : machines.Select(machine => machine.Validate()).FirstOrDefault(error => error is not null);
    }

    private static void Remove(StateTransaction transaction, MachineSource? old)
    {
        if (old is not null)
        {
            transaction.Remove(Tables.MachineSources, old);
            transaction.Emit("source.removed", Subject(old.Name), "", "");
        }
    }

    /// <summary>
    /// Emits an error event only when a discovery source starts or stops failing, because the error text may differ on each
    /// attempt.
    /// </summary>
    private static void EmitEvents(StateTransaction transaction, MachineSource old, MachineSource now)
    {
        if (old.Error.Length == 0 != (now.Error.Length == 0))
        {
            transaction.Emit("source.problem", Subject(now.Name), Show(old.Error), Show(now.Error));
        }

        EmitEvents(transaction, now, "source.found", machine =>
            !machine.IsMissing && old.Machines.GetValueOrDefault(machine.Name) is null or { IsMissing: true }
        );
        EmitEvents(transaction, now, "source.missing", machine =>
            machine.IsMissing && old.Machines.GetValueOrDefault(machine.Name) is { IsMissing: false }
        );
    }

    private static void EmitEvents(StateTransaction transaction, MachineSource source, string kind, Func<Machine, bool> which)
    {
        var names = source.Machines.Values.Where(which).Select(machine => machine.Name).ToList();
        if (names.Count > 0)
        {
            transaction.Emit(
                kind,
                Subject(source.Name),
                "",
                new CanonicalJson().Number("count", names.Count).Texts("machines", names.Take(MaxMachinesPerEvent)).EndText()
            );
        }
    }

    private static string Show(string error) => error.Length == 0 ? "" : new CanonicalJson().Text("problem", error).EndText();

    private static string Subject(string name) => "source/" + name;
}
