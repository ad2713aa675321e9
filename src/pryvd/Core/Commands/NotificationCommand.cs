using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Records which alerts have been sent to a receiver.</summary>
internal static class NotificationCommand
{
    public static CommandReply Apply(StateTransaction transaction, RecordTold command)
    {
        var old = transaction.State.Notifications.GetValueOrDefault(command.Receiver);
        if (command.Removed)
        {
            transaction.Remove(Tables.Notifications, old);
            return Reply.Ok();
        }

        if (Validate(command) is { } error)
        {
            return Reply.Invalid(error);
        }

        if (old is null && transaction.State.Notifications.Count >= 2 * ReceiverSetting.MaxReceivers)
        {
            return Reply.Conflict($"{transaction.State.Notifications.Count} receivers are recorded, which is the limit allowed");
        }

        var now = new NotificationState(
            command.Receiver,
            command.Problem,
            command.SentMs,
            command.PauseMs,
            command.Open.ToImmutableSortedDictionary(
                alert => alert.Key,
                alert => new OpenAlert(alert.SinceMs, alert.Told),
                StringComparer.Ordinal
            )
        )
        {
            Fault = Model.Components.ComponentEnumNames.TryParse<DeliveryFault>(command.Fault, out var fault)
                ? fault
                : DeliveryFault.None,
        };
        EmitEvents(transaction, old ?? NotificationState.Initial(now.Receiver), now);
        transaction.Put(Tables.Notifications, now);
        return Reply.Ok();
    }

    private static string? Validate(RecordTold command)
    {
        if (
            !Names.IsName(command.Receiver)
            || command.Problem.Length > NotificationState.MaxErrorLength
            || command.Open.Count > NotificationState.MaxOpen
            || command.Open.Any(alert => alert.Key.Length is 0 or > Notice.MaxKey)
        )
        {
            return $"a receiver must have a name, an error text of at most {NotificationState.MaxErrorLength} characters and "
                + $"at most {NotificationState.MaxOpen} open alerts of at most {Notice.MaxKey} characters";
        }

        return command.Open.DistinctBy(alert => alert.Key).Count() < command.Open.Count
            ? "the list contains an alert twice"
            : null;
    }

    /// <summary>Emits an error event only when delivery starts or stops failing.</summary>
    private static void EmitEvents(StateTransaction transaction, NotificationState old, NotificationState now)
    {
        var subject = "receiver/" + now.Receiver;
        if (old.Error.Length == 0 != (now.Error.Length == 0))
        {
            transaction.Emit("message.problem", subject, Show(old.Error), Show(now.Error));
        }

        if (now.SentMs != old.SentMs)
        {
            transaction.Emit("message.sent", subject, "", new CanonicalJson().Number("open", now.Open.Count).EndText());
        }
    }

    private static string Show(string error) => error.Length == 0 ? "" : new CanonicalJson().Text("problem", error).EndText();
}
