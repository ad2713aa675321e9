using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>
/// Returns time zone names in the IANA format that the nodes use, such as Europe/Paris. Windows uses different names.
/// </summary>
internal static class ZoneName
{
    private const int MaxLength = 128;

    /// <summary>Returns the IANA name of the time zone, or "UTC" if the zone has no IANA name.</summary>
    public static string For(TimeZoneInfo zone)
    {
        if (!OperatingSystem.IsWindows() || zone.HasIanaId)
        {
            return zone.Id;
        }

        return FromWindowsName(zone.Id) ?? ScheduleSpec.Utc;
    }

    // Converts a Windows time zone name by calling the Windows ICU library, because pryvd runs without .NET's globalization data.
    [SupportedOSPlatform("windows")]
    private static string? FromWindowsName(string name)
    {
        try
        {
            var buffer = new char[MaxLength];
            var status = 0;
            var length = Convert(name, name.Length, 0, buffer, buffer.Length, ref status);
            return status <= 0 && length is > 0 and < MaxLength ? new string(buffer, 0, length) : null;
        }
        catch (Exception missing) when (missing is DllNotFoundException or EntryPointNotFoundException)
        {
            return null;
        }
    }

    [SupportedOSPlatform("windows")]
    [DllImport("icu.dll", EntryPoint = "ucal_getTimeZoneIDForWindowsID", CharSet = CharSet.Unicode)]
    private static extern int Convert(string name, int length, nint region, [Out] char[] result, int capacity, ref int status);
}
