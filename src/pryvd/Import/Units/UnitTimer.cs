namespace Pryvd.Specs.Units;

/// <summary>Converts a systemd timer to a component schedule.</summary>
/// <param name="timer">The timer's settings.</param>
/// <param name="zone">The machine's time zone, used if the timer specifies no zone.</param>
internal sealed class UnitTimer(UnitSettings timer, string zone)
{
    private const string Calendar = "OnCalendar";

    /// <summary>Writes the systemd timer's schedule to the component file.</summary>
    /// <returns>False if cron cannot express the timer.</returns>
    public bool Write(ComponentFileWriter component)
    {
        var calendars = timer
            .Take(Calendar)
            .Select(setting => (Setting: setting, Time: CalendarTime.Read(setting.Value)))
            .ToList();
        var (at, named) =
            calendars.Count > 0
            && calendars.TrueForAll(item => item.Time is not null)
            && calendars.DistinctBy(item => item.Time!.Value.Zone).Count() == 1
                ? (CalendarTime.Merge([.. calendars.Select(item => item.Time!.Value.At)]), calendars[0].Time!.Value.Zone)
                : (IntervalSchedule(), "");
        timer.Take("Unit");
        timer.NoteUnusedKeys();
        if (at is null)
        {
            component.Add("count", 0, "the component has no 'schedule' yet");
            timer.NoteSection(
                "Timer",
                "this timer cannot be expressed in the five fields of cron, so 'count' is 0. Write 'schedule' "
                    + "yourself, in several components if needed, and then remove 'count'"
            );
            return false;
        }

        Write(component, at, named.Length > 0 ? named : zone);
        return true;
    }

    /// <summary>Writes a schedule. The zone is omitted for UTC.</summary>
    public static void Write(ComponentFileWriter component, string at, string zone)
    {
        if (zone is "" or "UTC" or "Etc/UTC")
        {
            component.Add("schedule", at);
        }
        else
        {
            component.Add("schedule", [("at", at), ("zone", zone)]);
        }
    }

    private string? IntervalSchedule()
    {
        if (timer.Take(Calendar).Count > 0)
        {
            return null;
        }

        return timer.Text("OnUnitActiveSec", "OnUnitInactiveSec") is { } interval ? CalendarTime.Every(interval) : null;
    }
}
