using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Records the machines that discovery sources list, and why a dead node is not retired.</summary>
internal static class MachineCommands
{
    private const int MostNamed = 100;

    /// <summary>
    /// Replaces everything known from the source. Changes are summarized in one event per kind, regardless of the number of
    /// machines.
    /// </summary>
    public static CommandReply Apply(Draft draft, RecordSource command)
    {
        var old = draft.State.Sources.GetValueOrDefault(command.Name);
        if (command.Removed)
        {
            Remove(draft, old);
            return Reply.Ok();
        }

        var machines = command.Machines.Select(record => new Machine(record.Name, record.Address, TagSet.From(record.Tags), record.MissingMs)).ToList();
        if (Problem(command, machines) is { } problem)
        {
            return Reply.Invalid(problem);
        }

        if (old is null && draft.State.Sources.Count >= 2 * SourceSetting.MaxSources)
        {
            return Reply.Conflict($"{draft.State.Sources.Count} sources are remembered, which is the most that may be");
        }

        var now = new MachineSource(command.Name, command.Problem, machines.ToImmutableSortedDictionary(machine => machine.Name, machine => machine, StringComparer.Ordinal));
        Tell(draft, old ?? MachineSource.Empty(command.Name), now);
        draft.Put(Tables.MachineSources, now);
        return Reply.Ok();
    }

    public static CommandReply Apply(Draft draft, KeepNode command)
    {
        if (draft.FindLiving(command.NodeId, out var node) is { } refusal)
        {
            return refusal;
        }

        draft.Emit("node.kept", NodeDrafts.Subject(node.Name), "", "");
        return Reply.Ok();
    }

    private static string? Problem(RecordSource command, List<Machine> machines)
    {
        if (!Names.IsName(command.Name) || command.Problem.Length > MachineSource.MaxProblem || machines.Count > MachineSource.MaxMachines)
        {
            return $"a source has a name, a problem of at most {MachineSource.MaxProblem} characters and at most {MachineSource.MaxMachines} machines";
        }

        return machines.DistinctBy(machine => machine.Name).Count() < machines.Count
            ? "a machine is there twice"
            : machines.Select(machine => machine.Problem()).FirstOrDefault(problem => problem is not null);
    }

    private static void Remove(Draft draft, MachineSource? old)
    {
        if (old is not null)
        {
            draft.Remove(Tables.MachineSources, old);
            draft.Emit("source.removed", Subject(old.Name), "", "");
        }
    }

    /// <summary>
    /// Emits an error event only when a source starts or stops failing, because the error text may differ on each attempt.
    /// </summary>
    private static void Tell(Draft draft, MachineSource old, MachineSource now)
    {
        if (old.Problem.Length == 0 != (now.Problem.Length == 0))
        {
            draft.Emit("source.problem", Subject(now.Name), Show(old.Problem), Show(now.Problem));
        }

        Tell(draft, now, "source.found", machine => !machine.IsMissing && old.Machines.GetValueOrDefault(machine.Name) is null or { IsMissing: true });
        Tell(draft, now, "source.missing", machine => machine.IsMissing && old.Machines.GetValueOrDefault(machine.Name) is { IsMissing: false });
    }

    private static void Tell(Draft draft, MachineSource source, string kind, Func<Machine, bool> which)
    {
        var names = source.Machines.Values.Where(which).Select(machine => machine.Name).ToList();
        if (names.Count > 0)
        {
            draft.Emit(kind, Subject(source.Name), "", new CanonicalJson().Number("count", names.Count).Texts("machines", names.Take(MostNamed)).EndText());
        }
    }

    private static string Show(string problem) => problem.Length == 0 ? "" : new CanonicalJson().Text("problem", problem).EndText();

    private static string Subject(string name) => "source/" + name;
}
