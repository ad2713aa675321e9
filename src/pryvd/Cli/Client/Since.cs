using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Parses --since for lists, watches and logs: a duration (10m), an absolute time (2026-12-21 14:00), or an event position
/// (1:120:0).
/// </summary>
internal static class Since
{
    /// <summary>Maximum number of events that the daemon returns per call.</summary>
    public const int MaxEvents = 1_000;

    public static Option<string> Option(string description)
    {
        var option = new Option<string>("--since") { Description = description, HelpName = "TIME|POSITION" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !IsTime(text) && !EventPosition.TryParse(text, out _))
            {
                result.AddError(
                    $"'{Clip.To(text, 80)}' is not a valid starting point: give a duration, such as 10m, 24h or 7d, a "
                        + "time, such as '2026-12-21 14:00', 14:00 or yesterday, or the position of an event, such as "
                        + "1:120:0."
                );
            }
        });
        return option;
    }

    /// <summary>Creates the --until option, which accepts a time but not a position in the event log.</summary>
    public static Option<string> Until(string description) => TimeOption("--until", description);

    /// <summary>Creates an option that accepts a duration or an absolute time.</summary>
    public static Option<string> TimeOption(string name, string description)
    {
        var option = new Option<string>(name) { Description = description, HelpName = "TIME" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !IsTime(text))
            {
                result.AddError(
                    $"'{Clip.To(text, 80)}' is not a valid time for {name}; expected a duration (10m) or a time ('2026-12-21 14:00', 14:00, yesterday)."
                );
            }
        });
        return option;
    }

    /// <summary>
    /// Returns the given time in Unix milliseconds. Returns null if the value is missing or is a position in the event log.
    /// </summary>
    public static long? TimeMs(Call call, string? value) =>
        value is not null && TimestampText.TryParse(value, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone, out var time)
            ? time.ToUnixTimeMilliseconds()
            : null;

    private static bool IsTime(string text) => TimestampText.TryParse(text, DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc, out _);

    /// <summary>Returns how long ago the given time or event position was, or null if the value is missing.</summary>
    public static async Task<TimeSpan?> AgeAsync(Call call, string? value)
    {
        if (value is null)
        {
            return null;
        }

        if (TimeMs(call, value) is { } time)
        {
            return call.Terminal.Clock.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(time);
        }

        _ = EventPosition.TryParse(value, out var position);
        var before = position with { Number = Math.Max(0, position.Number - 1) };
        var reply = await call.Read(options =>
            call.Daemon.Events.ListEventsAsync(new ListEventsRequest { Since = before.ToString(), Limit = 1 }, options)
        );
        return reply.Events is [var first]
            ? call.Terminal.Clock.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(first.TimeMs)
            : throw new CliException(
                ExitCode.NotFound,
                $"There is no event at or after {value}.",
                "'pryvd event list' shows the newest events, with their positions"
            );
    }

    /// <summary>
    /// Returns the position in the event log after which a watch starts, or an empty string if the value is missing.
    /// </summary>
    public static async Task<string> PositionAsync(Call call, string? value)
    {
        if (TimeMs(call, value) is not { } time)
        {
            return value ?? "";
        }

        var reply = await call.Read(options =>
            call.Daemon.Events.ListEventsAsync(new ListEventsRequest { Limit = MaxEvents }, options)
        );
        if (reply.Events.LastOrDefault(item => item.TimeMs < time) is { } before)
        {
            return before.Position;
        }

        if (reply.Events.Count == MaxEvents)
        {
            Report.Note(
                call.Terminal,
                $"there were more than {MaxEvents} events in that period; starting with the newest {MaxEvents}."
            );
        }

        return reply.Events is [var oldest, ..] && EventPosition.TryParse(oldest.Position, out var first)
            ? (first with { Number = first.Number - 1 }).ToString()
            : "";
    }
}
