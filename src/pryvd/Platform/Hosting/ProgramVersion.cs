namespace Pryvd.Hosting;

/// <summary>The version of this build, derived from the git tag.</summary>
internal static class ProgramVersion
{
    /// <summary>Only the executable's project sets the version, so that a new version does not recompile the libraries.</summary>
    public static string Full { get; } =
        AppContext.GetData("Pryvd.Version") as string ?? typeof(ProgramVersion).Assembly.GetName().Version!.ToString(3);

    /// <summary>The version without its suffix, for example 0.6.0.</summary>
    public static string Release { get; } = Full.Split('-', '+')[0];
}
