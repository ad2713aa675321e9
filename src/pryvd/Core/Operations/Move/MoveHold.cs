namespace Pryvd.Operations;

/// <summary>The reason why a serving instance must not be stopped for a move now.</summary>
/// <param name="NeedsOperator">Whether the cause stays until a person repairs it.</param>
/// <param name="IsOwn">Whether the instance itself would not start. Otherwise another instance of its component does not serve.</param>
internal sealed record MoveHold(string Reason, bool NeedsOperator, bool IsOwn);
