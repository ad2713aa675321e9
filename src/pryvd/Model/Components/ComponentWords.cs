namespace Pryvd.Model.Components;

/// <summary>The lower-case names of component states and options, as used in storage, output and requests.</summary>
public static class ComponentWords
{
    public static string Word(this InstanceState state) => Of<InstanceState>.All[(int)state];

    public static string Word(this StatusNote note) => Of<StatusNote>.All[(int)note];

    public static string WordOrEmpty(this StatusNote note) => note == StatusNote.None ? "" : note.Word();

    public static string Word(this UpdateStage stage) => Of<UpdateStage>.All[(int)stage];

    public static string Word(this UpdateStanding standing) => Of<UpdateStanding>.All[(int)standing];

    public static string Word(this VersionFate fate) => Of<VersionFate>.All[(int)fate];

    public static string Word(this LeftData data) => Of<LeftData>.All[(int)data];

    public static string Word(this Driver driver) => Of<Driver>.All[(int)driver];

    public static string Word(this InstanceRole role) => Of<InstanceRole>.All[(int)role];

    public static string Word(this HomePolicy home) => Of<HomePolicy>.All[(int)home];

    public static string Word(this ArtifactFormat format) => Of<ArtifactFormat>.All[(int)format];

    public static string Word(this FileChange change) => Of<FileChange>.All[(int)change];

    public static string Word(this PartStage stage) => Of<PartStage>.All[(int)stage];

    public static string Word(this PortProtocol protocol) => Of<PortProtocol>.All[(int)protocol];

    public static string Word(this CheckKind kind) => Of<CheckKind>.All[(int)kind];

    public static string WordOf<T>(T value)
        where T : struct, Enum => Of<T>.All[Array.IndexOf(Of<T>.Values, value)];

    /// <summary>Returns all names of the enum, in the order of its values.</summary>
    public static IReadOnlyList<string> All<T>()
        where T : struct, Enum => Of<T>.All;

    public static bool TryParse<T>(string word, out T value)
        where T : struct, Enum
    {
        var position = Array.IndexOf(Of<T>.All, word);
        value = position < 0 ? default : Of<T>.Values[position];
        return position >= 0;
    }

    /// <summary>Converts <c>CrashLoop</c> to <c>crash_loop</c>.</summary>
    private static string Snake(string name) =>
        string.Concat(name.Select((letter, at) => (at > 0 && char.IsAsciiLetterUpper(letter) ? "_" : "") + char.ToLowerInvariant(letter)));

    private static class Of<T>
        where T : struct, Enum
    {
        public static readonly T[] Values = Enum.GetValues<T>();

        public static readonly string[] All = [.. Values.Select(value => Snake(value.ToString()))];
    }
}
