/** The mode of every new folder: only this user can open it. Existing folders keep their modes. */
export const FOLDER_MODE = 0o700;

/** The mode of every new file, since its folder may exist already, and be open to other users. */
export const FILE_MODE = 0o600;
