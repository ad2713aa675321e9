<linker>
  <!-- In a library that is marked as trimmable, the ahead-of-time compiler skips internal methods that only the runtime or a
       virtual call reaches. Every command would compile those methods at startup, so the mark is removed after trimming. -->
  <assembly fullname="System.Private.CoreLib">
    <type fullname="System.Reflection.AssemblyMetadataAttribute">
      <attribute internal="RemoveAttributeInstances" />
    </type>
  </assembly>
</linker>
