namespace Pryvd.Guard.Containers;

/// <summary>A container engine refused a request. Nothing was done.</summary>
internal class EngineException(string message) : GuardException(message);

/// <summary>No container engine is installed or running. Nothing was done.</summary>
internal sealed class EngineMissingException(string message) : EngineException(message);

/// <summary>A container engine did not answer. It may have done what was asked, or may still do it.</summary>
internal sealed class EngineUnresponsiveException(string message) : GuardException(message);
