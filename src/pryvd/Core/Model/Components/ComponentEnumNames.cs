namespace Pryvd.Model.Components;

/// <summary>The lower-case names of component states and options, as used in storage, output and requests.</summary>
public static class ComponentEnumNames
{
    public static string Word(this InstanceState state) => EnumCache<InstanceState>.All[(int)state];

    public static string Word(this StatusReason reason) => EnumCache<StatusReason>.All[(int)reason];

    public static string WordOrEmpty(this StatusReason reason) => reason == StatusReason.None ? "" : reason.Word();

    public static string Word(this UpdateStage stage) => EnumCache<UpdateStage>.All[(int)stage];

    public static string Word(this FailureStage stage) => EnumCache<FailureStage>.All[(int)stage];

    public static string Word(this UpdatePhase phase) => EnumCache<UpdatePhase>.All[(int)phase];

    public static string Word(this VersionOutcome outcome) => EnumCache<VersionOutcome>.All[(int)outcome];

    internal static string Word(this BlockedOperation operation) => EnumCache<BlockedOperation>.All[(int)operation];

    public static string Word(this DataRetention data) => EnumCache<DataRetention>.All[(int)data];

    public static string Word(this Driver driver) => EnumCache<Driver>.All[(int)driver];

    public static string Word(this InstanceRole role) => EnumCache<InstanceRole>.All[(int)role];

    public static string Word(this HomePolicy home) => EnumCache<HomePolicy>.All[(int)home];

    public static string Word(this ArtifactFormat format) => EnumCache<ArtifactFormat>.All[(int)format];

    public static string Word(this FileChange change) => EnumCache<FileChange>.All[(int)change];

    public static string Word(this PartStage stage) => EnumCache<PartStage>.All[(int)stage];

    public static string Word(this PortProtocol protocol) => EnumCache<PortProtocol>.All[(int)protocol];

    public static string Word(this CheckKind kind) => EnumCache<CheckKind>.All[(int)kind];

    public static string WordOf<T>(T value)
        where T : struct, Enum => EnumCache<T>.All[Array.IndexOf(EnumCache<T>.Values, value)];

    /// <summary>Returns all names of the enum, in the order of its values.</summary>
    public static IReadOnlyList<string> All<T>()
        where T : struct, Enum => EnumCache<T>.All;

    public static bool TryParse<T>(string word, out T value)
        where T : struct, Enum
    {
        var position = Array.IndexOf(EnumCache<T>.All, word);
        value = position < 0 ? default : EnumCache<T>.Values[position];
        return position >= 0;
    }

    /// <summary>Converts <c>CrashLoop</c> to <c>crash_loop</c>.</summary>
    private static string ToSnakeCase(string name) =>
        string.Concat(
            name.Select(
                (character, at) => (at > 0 && char.IsAsciiLetterUpper(character) ? "_" : "") + char.ToLowerInvariant(character)
            )
        );

    private static class EnumCache<T>
        where T : struct, Enum
    {
        public static readonly T[] Values = Enum.GetValues<T>();

        public static readonly string[] All = [.. Values.Select(value => ToSnakeCase(value.ToString()))];
    }
}
