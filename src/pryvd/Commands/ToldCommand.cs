using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Records which alerts have been sent to a receiver.</summary>
internal static class ToldCommand
{
    public static CommandReply Apply(Draft draft, RecordTold command)
    {
        var old = draft.State.Told.GetValueOrDefault(command.Receiver);
        if (command.Removed)
        {
            draft.Remove(Tables.Told, old);
            return Reply.Ok();
        }

        if (Problem(command) is { } problem)
        {
            return Reply.Invalid(problem);
        }

        if (old is null && draft.State.Told.Count >= 2 * ReceiverSetting.MaxReceivers)
        {
            return Reply.Conflict($"{draft.State.Told.Count} receivers are remembered, which is the most that may be");
        }

        var now = new Told(
            command.Receiver, command.Problem, command.SentMs, command.PauseMs,
            command.Open.ToImmutableSortedDictionary(matter => matter.Key, matter => new OpenMatter(matter.SinceMs, matter.Told), StringComparer.Ordinal));
        Tell(draft, old ?? Told.Nothing(now.Receiver), now);
        draft.Put(Tables.Told, now);
        return Reply.Ok();
    }

    private static string? Problem(RecordTold command)
    {
        if (!Names.IsName(command.Receiver) || command.Problem.Length > Told.MaxProblem || command.Open.Count > Told.MaxOpen || command.Open.Any(matter => matter.Key.Length is 0 or > Notice.MaxKey))
        {
            return $"a receiver has a name, a problem of at most {Told.MaxProblem} characters and at most {Told.MaxOpen} matters of at most {Notice.MaxKey} characters";
        }

        return command.Open.DistinctBy(matter => matter.Key).Count() < command.Open.Count ? "a matter is there twice" : null;
    }

    /// <summary>Emits an error event only when delivery starts or stops failing.</summary>
    private static void Tell(Draft draft, Told old, Told now)
    {
        var subject = "receiver/" + now.Receiver;
        if (old.Problem.Length == 0 != (now.Problem.Length == 0))
        {
            draft.Emit("message.problem", subject, Show(old.Problem), Show(now.Problem));
        }

        if (now.SentMs != old.SentMs)
        {
            draft.Emit("message.sent", subject, "", new CanonicalJson().Number("open", now.Open.Count).EndText());
        }
    }

    private static string Show(string problem) => problem.Length == 0 ? "" : new CanonicalJson().Text("problem", problem).EndText();
}
