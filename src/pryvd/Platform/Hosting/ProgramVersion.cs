using System.Reflection;

namespace Pryvd.Hosting;

/// <summary>The version of this build, derived from the git tag.</summary>
internal static class ProgramVersion
{
    public static string Full { get; } =
        typeof(ProgramVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        ?? "0.0.0";
}
