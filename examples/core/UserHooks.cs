using System.Globalization;
using System.Text.Json;

namespace Pryvd.Examples.Core;

/// <summary>The hooks that move a user between cores (see core.yaml). Every hook is idempotent.</summary>
internal static class UserHooks
{
    private const int Batch = 500;

    /// <summary>An event belongs to the part in its field "type".</summary>
    private static readonly string[] Parts = ["diary", "health"];

    /// <returns>The exit code.</returns>
    public static int Run(string hook, UserStore users)
    {
        // Without PRYVD_USER the whole instance is moving, so the hook applies to all users.
        var user = Environment.GetEnvironmentVariable("PRYVD_USER") ?? UserStore.Everybody;
        switch (hook)
        {
            case "freeze":
                users.Freeze(user);
                return 0;
            case "thaw":
                users.Thaw(user);
                return 0;
            case "export":
                Export(users, user);
                return 0;
            case "import":
                Import(users, user);
                return 0;
            case "verify":
                Console.WriteLine(users.Summary(user));
                return 0;
            case "user_parts":
                Console.WriteLine(string.Join('\n', Parts));
                return 0;
            case "delete":
                users.Delete(user);
                return 0;
            default:
                Console.Error.WriteLine($"core has no hook '{hook}'");
                return 2;
        }
    }

    /// <summary>Prints the event id after which the export starts, then one event per line.</summary>
    private static void Export(UserStore users, string user)
    {
        var since = Environment.GetEnvironmentVariable("PRYVD_SINCE") is { Length: > 0 } mark
            ? long.Parse(mark, CultureInfo.InvariantCulture)
            : 0;
        var part = Environment.GetEnvironmentVariable("PRYVD_PART") ?? "";
        Console.WriteLine(since);
        while (users.Events(user, since) is [.., var last] events)
        {
            foreach (var item in events.Where(item => part.Length == 0 || IsInPart(item, part)))
            {
                Console.WriteLine(JsonSerializer.Serialize(new MovingEvent(item.Id, item.Body.GetRawText())));
            }

            since = last.Id;
        }
    }

    private static bool IsInPart(UserEvent item, string part) =>
        item.Body.ValueKind == JsonValueKind.Object
        && item.Body.TryGetProperty("type", out var type)
        && type.ValueKind == JsonValueKind.String
        && type.ValueEquals(part);

    /// <summary>Imports in batches, because each transaction blocks other users' writes. The user stays frozen until the thaw hook runs.</summary>
    private static void Import(UserStore users, string user)
    {
        var mark = Console.ReadLine() ?? throw new EndOfStreamException("nothing was exported");
        if (mark == "0")
        {
            users.Delete(user);
        }

        users.Freeze(user);
        users.Create(user);
        foreach (var events in Lines().Select(line => JsonSerializer.Deserialize<MovingEvent>(line)!).Chunk(Batch))
        {
            users.Put(user, events);
            mark = events[^1].Id.ToString(CultureInfo.InvariantCulture);
        }

        // The cluster passes this id to the next export as PRYVD_SINCE.
        Console.WriteLine(mark);
    }

    private static IEnumerable<string> Lines()
    {
        while (Console.ReadLine() is { } line)
        {
            yield return line;
        }
    }
}

/// <summary>An event in the export format.</summary>
/// <param name="Body">The exact JSON text, so that both cores store identical data.</param>
internal sealed record MovingEvent(long Id, string Body);
