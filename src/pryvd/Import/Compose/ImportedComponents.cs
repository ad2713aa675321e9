using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>The result of importing a compose file.</summary>
/// <param name="Components">The components in start order. Empty if there is an error.</param>
/// <param name="Notes">The settings that have no equivalent, with advice.</param>
/// <param name="Fault">The reason why the file cannot be read, or null.</param>
public sealed record ImportedComponents(
    IReadOnlyList<ImportedComponent> Components,
    IReadOnlyList<ImportNote> Notes,
    SpecFault? Fault
)
{
    private const int MaxComponents = 1_000;

    /// <summary>Returns an error if the number of components exceeds the cluster limit, otherwise null.</summary>
    internal static SpecFault? ValidateCount(string file, int components) =>
        components <= MaxComponents
            ? null
            : new SpecFault(
                file,
                1,
                1,
                $"this would create {components} components, but a cluster can have at most {MaxComponents}; split the file, and omit what is not needed"
            );

    /// <summary>The secrets that the components reference but do not contain.</summary>
    public IReadOnlyList<ImportedSecret> Secrets { get; init; } = [];

    /// <summary>Whether the components have folders with data that must not be lost.</summary>
    public bool KeepData { get; init; }
}

/// <summary>One imported component.</summary>
public sealed class ImportedComponent
{
    internal ImportedComponent(YamlMap document) => Document = document;

    public string Name => Document.Text("component");

    /// <summary>The text of its component file.</summary>
    public string Yaml => SpecYaml.Format(Document);

    internal YamlMap Document { get; }
}

/// <summary>A secret found during an import.</summary>
/// <param name="Component">The component that references the secret.</param>
/// <param name="Key">Name of the cluster variable.</param>
/// <param name="Value">The value found in the imported files or environment.</param>
public sealed record ImportedSecret(string Component, string Key, string Value);

/// <summary>Advice for the user about one imported setting.</summary>
/// <param name="File">The compose file, or a file that it references.</param>
/// <param name="Line">1-based line number.</param>
/// <param name="Key">The setting that the note is about.</param>
/// <param name="Advice">What the user should do.</param>
public sealed record ImportNote(string File, int Line, string Key, string Advice)
{
    public override string ToString() => $"{File}:{Line}: {Key}: {Advice}";
}
