namespace EndToEnd.Faults.Lab;

/// <summary>The theory variant of <see cref="LabFactAttribute"/>.</summary>
public sealed class LabTheoryAttribute : TheoryAttribute
{
    public LabTheoryAttribute(params string[] tools) => Skip = LabNeeds.FindSkipReason(tools);
}
