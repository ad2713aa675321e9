using EndToEnd.Faults.Lab;

namespace EndToEnd.Harness;

internal static class BuiltIn
{
    /// <summary>Returns the file with the components proxy and certificates.</summary>
    public static string Https() => Shell.Run(PryvdProgram.Binary, "https", "export") + "\n";
}
