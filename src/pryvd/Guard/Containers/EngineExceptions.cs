namespace Pryvd.Guard.Containers;

/// <summary>The container engine rejected a request, so the request had no effect.</summary>
internal class EngineException(string message) : GuardException(message);

/// <summary>No container engine is installed or running, so the request had no effect.</summary>
internal sealed class EngineMissingException(string message) : EngineException(message);

/// <summary>A container engine did not respond. The request may have been executed, or may still be executed later.</summary>
internal sealed class EngineUnresponsiveException(string message) : GuardException(message);
