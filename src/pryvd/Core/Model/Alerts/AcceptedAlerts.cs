namespace Pryvd.Model.Alerts;

/// <summary>The setting that lists the missing protections that an operator has accepted, as alert codes separated by spaces.</summary>
public static class AcceptedAlerts
{
    public const string Key = Settings.Prefix + "alerts.accepted";

    /// <summary>The alerts that can be accepted. Commands validate against this list, so it grows only with a new command set.</summary>
    public static readonly IReadOnlyList<string> Codes =
    [
        AlertCode.NoSecondCopy.Name,
        AlertCode.NoBackups.Name,
        AlertCode.NoReceiver.Name,
        AlertCode.NoHostFailover.Name,
    ];

    public static IReadOnlyList<string> Read(VarTable vars) =>
        vars.Find(new VarName(VarScope.Cluster, Key)) is { } set ? Parse(set.Json) : [];

    public static IReadOnlyList<string> Parse(string json) =>
        ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns an error message, or null if the value is valid.</summary>
    public static string? Validate(string json) =>
        json.StartsWith('"') && Parse(json).All(Codes.Contains)
            ? null
            : $"{Key} must be a text with some of the words {string.Join(", ", Codes)}; 'pryvd alert accept' sets it";
}
