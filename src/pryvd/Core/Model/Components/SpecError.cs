namespace Pryvd.Model.Components;

/// <summary>A validation error in a spec, with advice on how to fix it.</summary>
/// <param name="Path">The location in the component file, such as <c>checks[0].port</c> or <c>environment.HOME</c>.</param>
public sealed record SpecError(string Path, string Message);
