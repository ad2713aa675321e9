using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Users;

/// <summary>The content of an event that reports added or removed users: their names and the affected instance.</summary>
public static class UserEvent
{
    public const string Subject = "user/";

    /// <summary>The kind of the event for a new replica. The event names the replica's instance, not the user's own.</summary>
    internal const string Replicated = "user.replicated";

    /// <summary>Maximum total length of the names in one event. Event values are truncated beyond 4,096 characters.</summary>
    private const int MaxCharacters = 3_500;

    /// <summary>Returns the identifier that events and jobs use for a user.</summary>
    public static string SubjectOf(string component, string key) => $"{Subject}{component}/{key}";

    /// <summary>
    /// Returns the name by which jobs refer to an extra copy of a user's data, outside the user's own instance.
    /// </summary>
    public static string CopyOf(InstanceId instance, string key) => $"{Subject}{instance}/{key}";

    /// <summary>Extracts the user's key from a string built by <see cref="SubjectOf"/> or <see cref="CopyOf"/>.</summary>
    public static string KeyOf(string subject) => subject[(subject.LastIndexOf('/') + 1)..];

    public static string Write(InstanceId instance, IEnumerable<string> names) =>
        new CanonicalJson().Text("instance", instance.ToString()).Texts("users", names).EndText();

    public static (InstanceId Instance, IReadOnlyList<string> Names) Read(string json) =>
        RowReader.Read("event", json, row => (row.Instance(), row.Texts("users")));

    /// <summary>Splits names into batches that each fit into one event.</summary>
    public static IEnumerable<IReadOnlyList<string>> SplitIntoBatches(IReadOnlyList<string> names)
    {
        var batch = new List<string>();
        var length = 0;
        foreach (var name in names)
        {
            if (batch.Count > 0 && length + name.Length > MaxCharacters)
            {
                yield return batch;
                (batch, length) = ([], 0);
            }

            batch.Add(name);
            length += name.Length + 3;
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }
}
