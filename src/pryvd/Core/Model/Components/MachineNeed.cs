namespace Pryvd.Model.Components;

/// <summary>Something that a container takes from its node, and that neither moves with it nor is on every machine.</summary>
/// <param name="Text">Names the need, as the object of a sentence.</param>
/// <param name="Hardware">One of <see cref="NodeHardware"/>, or null if only the instance's own machine has it.</param>
internal sealed record MachineNeed(string Text, string? Hardware = null)
{
    /// <summary>Whether every node has one of its own, such as a network. A start on another node then finds nothing missing.</summary>
    public bool HasSubstitute { get; init; }

    /// <summary>Says why another node is refused, and how the file can allow it.</summary>
    public string Explain(string node) =>
        Hardware is null
            ? $"it needs {Text} of its machine. If {node} has the same, list both nodes in 'constraints'"
            : $"it needs {Text}, which {node} does not have";
}
