using Pryvd.Mirror;

// This program is 'pryvd mirror-process' without the other commands. A native process keeps the type tables of all its code in
// memory, and each mirrored instance has a process.
if (OperatingSystem.IsLinux() && args is [MirrorProgram.Verb, .. var arguments])
{
    return MirrorProgram.Run(arguments);
}

Console.Error.WriteLine("This program mirrors data folders to their standbys. Only the pryvd daemon starts it.");
return 2;
